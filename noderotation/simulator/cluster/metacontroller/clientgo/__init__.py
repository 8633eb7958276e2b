"""What Metacontroller gets from client-go: a client, informers, a work queue and Events."""
