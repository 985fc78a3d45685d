-- $1: the customer. $2: the invoice's number.
-- $3: a new token for this attempt.
update invoice set paid = true
where customer = $1 and number = $2 and not paid
returning $3, cents
