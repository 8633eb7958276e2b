# Stand-ins for the kinds that Metacontroller v4.17 brings, so that an API server admits our
# manifests where Metacontroller isn't installed. The fields that we write are typed and closed, as
# there: a misspelt one is found by strict validation. What we don't write is let through.
# One List, because both kinds share the schema of a hook.
apiVersion: v1
kind: List
items:
  - apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata:
      name: decoratorcontrollers.metacontroller.k8s.io
      annotations:
        api-approved.kubernetes.io: unapproved, a stand-in for tests
    spec:
      group: metacontroller.k8s.io
      scope: Cluster
      names:
        kind: DecoratorController
        listKind: DecoratorControllerList
        plural: decoratorcontrollers
        singular: decoratorcontroller
        shortNames: [dec, decorators]
      versions:
        - name: v1alpha1
          served: true
          storage: true
          subresources:
            status: {}
          schema:
            openAPIV3Schema:
              type: object
              required: [metadata, spec]
              properties:
                apiVersion: {type: string}
                kind: {type: string}
                metadata: {type: object}
                status: {type: object, x-kubernetes-preserve-unknown-fields: true}
                spec:
                  type: object
                  required: [resources]
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    resyncPeriodSeconds: {type: integer, format: int32}
                    resources:
                      type: array
                      items:
                        type: object
                        required: [apiVersion, resource]
                        properties:
                          apiVersion: {type: string}
                          resource: {type: string}
                          ignoreStatusChanges: {type: boolean}
                          labelSelector: {type: object, x-kubernetes-preserve-unknown-fields: true}
                          annotationSelector: {type: object, x-kubernetes-preserve-unknown-fields: true}
                    attachments:
                      type: array
                      items:
                        type: object
                        required: [apiVersion, resource]
                        properties:
                          apiVersion: {type: string}
                          resource: {type: string}
                          updateStrategy:
                            type: object
                            properties:
                              method:
                                type: string
                                enum: [OnDelete, Recreate, InPlace, RollingRecreate, RollingInPlace]
                    hooks:
                      type: object
                      properties:
                        customize: &hook
                          type: object
                          properties:
                            version:
                              type: string
                              enum: [v1, v2]
                              default: v1
                            webhook:
                              type: object
                              properties:
                                url: {type: string}
                                timeout: {type: string, format: duration}
                                path: {type: string}
                                responseUnMarshallMode: {type: string, enum: [loose, strict]}
                                service: {type: object, x-kubernetes-preserve-unknown-fields: true}
                                etag: {type: object, x-kubernetes-preserve-unknown-fields: true}
                                caBundle: {type: object, x-kubernetes-preserve-unknown-fields: true}
                                clientTLS: {type: object, x-kubernetes-preserve-unknown-fields: true}
                                basicAuth: {type: object, x-kubernetes-preserve-unknown-fields: true}
                                authorization:
                                  type: object
                                  required: [secretRef]
                                  properties:
                                    type: {type: string, default: Bearer}
                                    secretRef:
                                      type: object
                                      required: [name, namespace, key]
                                      properties:
                                        name: {type: string}
                                        namespace: {type: string}
                                        key: {type: string}
                        sync: *hook
                        finalize: *hook
  - apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata:
      name: compositecontrollers.metacontroller.k8s.io
      annotations:
        api-approved.kubernetes.io: unapproved, a stand-in for tests
    spec:
      group: metacontroller.k8s.io
      scope: Cluster
      names:
        kind: CompositeController
        listKind: CompositeControllerList
        plural: compositecontrollers
        singular: compositecontroller
        shortNames: [cc, cctl]
      versions:
        - name: v1alpha1
          served: true
          storage: true
          subresources:
            status: {}
          schema:
            openAPIV3Schema:
              type: object
              required: [metadata, spec]
              properties:
                apiVersion: {type: string}
                kind: {type: string}
                metadata: {type: object}
                status: {type: object, x-kubernetes-preserve-unknown-fields: true}
                spec:
                  type: object
                  required: [parentResource]
                  x-kubernetes-preserve-unknown-fields: true
                  properties:
                    resyncPeriodSeconds: {type: integer, format: int32}
                    generateSelector: {type: boolean}
                    parentResource:
                      type: object
                      required: [apiVersion, resource]
                      x-kubernetes-preserve-unknown-fields: true
                      properties:
                        apiVersion: {type: string}
                        resource: {type: string}
                    childResources:
                      type: array
                      items:
                        type: object
                        required: [apiVersion, resource]
                        x-kubernetes-preserve-unknown-fields: true
                        properties:
                          apiVersion: {type: string}
                          resource: {type: string}
                    hooks:
                      type: object
                      properties:
                        customize: *hook
                        sync: *hook
                        finalize: *hook
                        preUpdateChild: *hook
                        postUpdateChild: *hook
