{{/* How far backups are apart. Whether a schedule is valid is for Kubernetes to say. */}}

{{/* Two hours cover the backup itself and a change to or from summer time. */}}
{{- define "aiex.backupAlertSeconds" }}
{{- int .Values.backup.alertAfterSeconds | default (max 10800 (add (include "aiex.backupIntervalSeconds" .) 7200)) }}
{{- end }}

{{/* The longest time from the start of one backup to the next. */}}
{{- define "aiex.backupIntervalSeconds" }}
{{- $macros := dict "@daily" "0 0 * * *" "@midnight" "0 0 * * *" "@weekly" "0 0 * * 0" "@monthly" "0 0 1 * *"
  "@yearly" "0 0 1 1 *" "@annually" "0 0 1 1 *" "@hourly" "0 * * * *" }}
{{- $schedule := .Values.backup.schedule | lower | replace "?" "*" }}
{{- $fields := regexSplit " +" (get $macros $schedule | default $schedule) -1 }}
{{- if .Values.backup.everySeconds }}
  {{- int .Values.backup.everySeconds }}
{{- else if eq (len $fields) 5 }}
  {{- $minutes := include "aiex.cronField" (dict "text" (index $fields 0) "min" 0 "max" 59) | fromJsonArray }}
  {{- $starts := list }}
  {{- range $hour := include "aiex.cronField" (dict "text" (index $fields 1) "min" 0 "max" 23) | fromJsonArray }}
    {{- range $minutes }}{{ $starts = append $starts (add (mul $hour 60) .) }}{{ end }}
  {{- end }}
  {{- $previous := sub (last $starts) (mul (include "aiex.cronDaysApart" (slice $fields 2)) 1440) }}
  {{- $longest := 0 }}
  {{- range $starts }}
    {{- $longest = max $longest (sub . $previous) }}
    {{- $previous = . }}
  {{- end }}
  {{- mul $longest 60 }}
{{- end }}
{{- end }}

{{/* Takes day of month, month and day of week; walks the calendar from 1970 through two leap years. */}}
{{- define "aiex.cronDaysApart" }}
{{- $longest := 1 }}
{{- if without . "*" }}
  {{- $month_names := splitList " " "jan feb mar apr may jun jul aug sep oct nov dec" }}
  {{- $day_names := splitList " " "sun mon tue wed thu fri sat" }}
  {{- $dates := include "aiex.cronField" (dict "text" (first .) "min" 1 "max" 31) | fromJsonArray }}
  {{- $months := include "aiex.cronField" (dict "text" (index . 1) "min" 1 "max" 12 "names" $month_names) | fromJsonArray }}
  {{- $weekdays := include "aiex.cronField" (dict "text" (last .) "min" 0 "max" 6 "names" $day_names) | fromJsonArray }}
  {{- /* If both kinds of day are restricted, either is enough. */}}
  {{- $needs_both := regexMatch `,\*(/1)?,` (printf ",%s,%s," (first .) (last .)) }}
  {{- $previous := 0 }}
  {{- range $day := until 2557 }}
    {{- $date := dateInZone "1 2" (mul $day 86400) "UTC" | splitList " " }}
    {{- $on_date := has (float64 (last $date)) $dates }}
    {{- $on_weekday := has (float64 (mod (add $day 4) 7)) $weekdays }}
    {{- if and (has (float64 (first $date)) $months) (ternary (and $on_date $on_weekday) (or $on_date $on_weekday) $needs_both) }}
      {{- $longest = max $longest (sub $day $previous) }}
      {{- $previous = $day }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $longest }}
{{- end }}

{{/* JSON: the numbers from `min` to `max` that the field `text` matches, in order. */}}
{{- define "aiex.cronField" }}
{{- $text := .text | replace "*" (printf "%d-%d" .min .max) }}
{{- range $index, $name := .names }}{{ $text = replace $name (add $index $.min | toString) $text }}{{ end }}
{{- $matched := list }}
{{- range splitList "," $text }}
  {{- $part := split "/" . }}
  {{- $ends := split "-" $part._0 }}
  {{- $last := $ends._1 | default (ternary (toString $.max) $ends._0 (contains "/" .)) | atoi | min $.max }}
  {{- $matched = concat $matched (untilStep (atoi $ends._0) (int (add1 $last)) ($part._1 | default "1" | atoi)) }}
{{- end }}
{{- $ordered := list }}
{{- range until (int (add1 .max)) }}{{ if has . $matched }}{{ $ordered = append $ordered . }}{{ end }}{{ end }}
{{- toJson $ordered }}
{{- end }}
