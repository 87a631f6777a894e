module holdfast/clients/go/holdfastgocron

go 1.23

require (
	github.com/go-co-op/gocron/v2 v2.23.2
	github.com/google/uuid v1.6.0
	github.com/jonboulle/clockwork v0.5.0
	holdfast/clients/go v0.0.0
)

require (
	github.com/coder/websocket v1.8.15 // indirect
	github.com/goccy/go-json v0.12.0 // indirect
	github.com/robfig/cron/v3 v3.0.1 // indirect
)

replace holdfast/clients/go => ../
