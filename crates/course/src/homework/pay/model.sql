update invoice set paid = true
where customer = $1 and number = $2 and not paid
returning customer || '/' || number, cents
