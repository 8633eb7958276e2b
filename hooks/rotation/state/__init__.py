"""The rotation state that is stored on NodePools, NodeClaims and Nodes, and how it is updated."""
