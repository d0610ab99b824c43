{{- if .Values.controller.enabled }}
# The right to patch a status also covers addresses, phases and labels. This policy takes that back.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: {{ include "phi.global" . }}
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [UPDATE]
        resources: [nodes/status, pods/status]
  matchConditions:
    - name: controller
      expression: >-
        request.userInfo.username ==
        'system:serviceaccount:{{ .Release.Namespace }}:{{ .Release.Name }}-kube'
  variables:
    - { name: isPod, expression: "request.resource.resource == 'pods'" }
    - { name: own, expression: "variables.isPod ? 'Ready' : 'PhiUnreachable'" }
    - { name: before, expression: "oldObject.status.?conditions.orValue([])" }
    - { name: after, expression: "object.status.?conditions.orValue([])" }
  validations:
    {{- range $part, $free := dict "metadata" "managedFields" "status" "conditions" }}
    - message: phi-kube may change nothing in {{ $part }} except {{ $free }}
      expression: >-
        dyn(oldObject.{{ $part }}).all(key, key == '{{ $free }}' || key in dyn(object.{{ $part }})) &&
        dyn(object.{{ $part }}).all(key, key == '{{ $free }}' || key in dyn(oldObject.{{ $part }}) &&
        dyn(object.{{ $part }})[key] == dyn(oldObject.{{ $part }})[key])
    {{- end }}
    - message: phi-kube may change only PhiUnreachable of a Node, and Ready of a pod
      expression: >-
        variables.before.all(it, it.type == variables.own || it in variables.after) &&
        variables.after.all(it, it.type == variables.own || it in variables.before)
    - message: phi-kube may only set a pod's Ready to False
      expression: >-
        !variables.isPod || variables.after.filter(it, it.type == 'Ready').map(it, it.status) == ['False']
    - message: phi-kube may mark pods only in namespaces with the label phi/mark-pods=true
      expression: >-
        !variables.isPod || namespaceObject.metadata.?labels[?'phi/mark-pods'].orValue('') == 'true'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: {{ include "phi.global" . }}
spec:
  policyName: {{ include "phi.global" . }}
  validationActions: [Deny]
{{- end }}
