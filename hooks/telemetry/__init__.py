"""Log lines and Prometheus metrics. The results of a sync are reported after its writes are applied."""
