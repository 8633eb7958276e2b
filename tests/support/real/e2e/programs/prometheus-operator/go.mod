module noderotation.io/e2e/prometheus-operator

go 1.27.0

require github.com/prometheus-operator/prometheus-operator v0.96.0 // indirect
