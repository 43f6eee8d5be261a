module github.com/goddard-mq/goddard/tools/rmqload

go 1.27.0
