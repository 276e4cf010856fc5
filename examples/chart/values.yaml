# The library reads these three: the number of members, and the user and group of all containers (postgres in the upstream image).
instances: 3
uid: 999
gid: 999

# This chart's own values.
image: docker.io/library/postgres:18
binDir: /usr/lib/postgresql/18/bin
storage: 1Gi

# The agent and the shim: any value of the library chart.
mainstay: {}
