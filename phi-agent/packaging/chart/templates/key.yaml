{{- if not .Values.existingSecret }}
{{- $name := printf "%s-keys" .Release.Name }}
{{- $new := dict "001.key" (printf "phikey1::%s\n" (randBytes 32) | b64enc) }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace }}
data: {{ (lookup "v1" "Secret" .Release.Namespace $name).data | default $new | toJson }}
{{- end }}
