"""Which new machines the waiting Pods need, found by simulating the scheduler."""
