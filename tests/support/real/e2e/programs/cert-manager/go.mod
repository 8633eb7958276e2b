module noderotation.io/e2e/cert-manager

go 1.27.0

require github.com/cert-manager/cert-manager v1.22.0 // indirect
