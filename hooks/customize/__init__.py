"""The customize hooks, which tell Metacontroller which related objects to include in each sync request."""
