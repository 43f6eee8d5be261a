{{/*
A number of seconds, or a duration with the units that the server accepts, as whole seconds. An empty value is 0. The
argument is a list of name and value.
*/}}
{{- define "goddard.seconds" -}}
{{- $text := last . | default 0 | toJson | trimAll "\"" | trim | trimPrefix "+" }}
{{- $mistake := printf "%s=%s: want a whole number of seconds, or a duration such as 90s, 2m or 1h30m" (first .) $text }}
{{- if regexMatch `^\d+$` $text }}{{ $text = print $text "s" }}{{ end }}
{{- $part := `(\d+\.?\d*|\.\d+) *(\pL+) *` }}
{{- if not (regexMatch (printf "^(%s)+$" $part) $text) }}{{ fail $mistake }}{{ end }}
{{- $units := dict "ns" 1e-9 "[uµμ]s" 1e-6 "ms" 1e-3 "s|secs?|seconds?|秒" 1 "m|mins?|minutes?|分钟" 60 }}
{{- $units = merge $units (dict "h|hrs?|hours?|小时" 3600 "d|days?|天" 86400 "w|weeks?" 604800) }}
{{- $sum := 0.0 }}
{{- range regexFindAll $part $text -1 }}
{{- $unit := regexFind `\pL+` . }}
{{- $factor := 0 }}
{{- range $names, $seconds := $units }}
{{- if regexMatch (printf "^(%s)$" $names) (lower $unit) }}{{ $factor = $seconds }}{{ end }}
{{- end }}
{{- /* M can be minutes or months. */}}
{{- if or (not $factor) (eq $unit "M") }}{{ fail $mistake }}{{ end }}
{{- $sum = regexFind `[\d.]+` . | float64 | mulf $factor | addf $sum }}
{{- end }}
{{- if ne $sum (floor $sum) }}{{ fail $mistake }}{{ end }}
{{- if gt $sum 9e9 }}{{ fail (printf "%s=%s is too long: want at most 285 years" (first .) $text) }}{{ end }}
{{- int64 $sum }}
{{- end }}
