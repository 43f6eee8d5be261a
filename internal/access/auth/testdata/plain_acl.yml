globalWhiteRemoteAddresses:
  - 10.9.0.*
accounts:
  - accessKey: operations
    secretKey: "hidden one"
    admin: true
  - accessKey: reports
    secretKey: 00123456
    whiteRemoteAddress: 10.3.0.10-20
    admin: false
    defaultTopicPerm: SUB
    defaultGroupPerm: DENY
    topicPerms:
      - salaries=DENY
      - events=PUB
      - orders = PUB|SUB
    groupPerms:
      - daily=SUB
dataVersion:
  - counter: 1
    timestamp: 1700000000000
