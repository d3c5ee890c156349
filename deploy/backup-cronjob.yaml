# Takes a backup of all accounts every night, and keeps seven. docs/BACKUPS.md has the steps.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: nats-backups
spec:
  accessModes: [ReadWriteOnce]
  # It must hold eight backups, because the oldest is deleted after the new one is complete, and the last backups of deleted streams.
  # Incomplete backups give way when it is full.
  resources:
    requests: { storage: 100Gi }
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: nats-backup
spec:
  schedule: "0 3 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 5
      # A backup that hangs must fail before the next one is due.
      activeDeadlineSeconds: 72000
      template:
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            runAsGroup: 1000
            fsGroup: 1000
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: { type: RuntimeDefault }
          containers:
            - name: backup
              # Replace this with the place to which you have pushed the image.
              image: registry.example.com/tnatsd:0.10.0
              command: [tnatsd, backup, create, --keep, "7", --system, admin, /backups]
              # Name one context for each account. The Secret has a file <name>.json for each, and admin.json.
              args: [app]
              env:
                - { name: XDG_CONFIG_HOME, value: /config }
              resources:
                requests: { cpu: 250m, memory: 256Mi }
                limits: { memory: 512Mi }
              securityContext:
                readOnlyRootFilesystem: true
                allowPrivilegeEscalation: false
                capabilities: { drop: [ALL] }
              volumeMounts:
                - { name: contexts, mountPath: /config/nats/context, readOnly: true }
                - { name: backups, mountPath: /backups }
          volumes:
            - name: contexts
              secret: { secretName: nats-backup-contexts }
            - name: backups
              persistentVolumeClaim: { claimName: nats-backups }
