# The root of all imports: import "mainstay/v1/types.proto".
mainstay_proto(NAME proto PROTOS mainstay/v1/types.proto mainstay/v1/agent.proto mainstay/v1/cluster.proto mainstay/v1/coordinator.proto mainstay/v1/config.proto mainstay/v1/worker.proto)
