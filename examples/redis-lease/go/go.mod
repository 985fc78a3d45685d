module job

go 1.26.0

require (
	github.com/netresearch/go-cron v0.19.0
	github.com/redis/go-redis/v9 v9.24.0
)
