"""What runs beside the API server in every cluster: scheduler, kubelets and the controller manager's part.

Each is level-triggered: it reads the store as it is, and keeps nothing that it couldn't lose.
"""
