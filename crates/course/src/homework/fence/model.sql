insert into ledger (lock, slot, epoch, cents, replica)
select $1, $2, $3, $4, $5
from lock
where name = $1 and epoch = $3
for share
returning id
