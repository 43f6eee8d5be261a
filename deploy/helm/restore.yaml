# Restores a backup into the first volume of a release mq that is not installed yet, see docs/operate/kubernetes.md#restore.
# Set the size, the image and the URL. The Secrets are those of docs/start/production.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-mq-0 # the StatefulSet uses the claim with this name
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 50Gi}}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: mq-restore
spec:
  template:
    spec:
      restartPolicy: Never # the next pod continues an interrupted restore
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: restore
          image: registry.example.com/goddard:1.6.0
          args: [backup, restore, "s3://backups/goddard?endpoint=https://s3.example.com", --data, /data, --key-file, /keys/backup.key]
          envFrom:
            - secretRef: {name: mq-s3}
          securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: keys, mountPath: /keys, readOnly: true}
      volumes:
        - name: data
          persistentVolumeClaim: {claimName: data-mq-0}
        - name: keys
          secret: {secretName: mq-keys, defaultMode: 288} # 0440
