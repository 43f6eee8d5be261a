apiVersion: v2
name: goddard
description: Distributed message queue that speaks the RocketMQ protocol
type: application
version: 1.6.0
appVersion: "1.6.0"
home: https://github.com/goddard-mq/goddard
