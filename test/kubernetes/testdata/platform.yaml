# The values that a platform with admission policies usually requires.
fullnameOverride: ha
nameOverride: failover
commonLabels: {team: data, app.kubernetes.io/component: ignored}
commonAnnotations: {owner: dba}
global: {imageRegistry: registry.example.org/mirror}
serviceAccount: {name: sql, annotations: {role: reader}}
image: {pullPolicy: Always}
voters: &pods
  podLabels: {tier: database}
  podAnnotations: {inject: "false"}
  tolerations: [{key: dedicated, operator: Exists}]
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: rack}]
  topologySpreadConstraints: [{topologyKey: room, maxSkew: 1, whenUnsatisfiable: DoNotSchedule}]
  extraEnv: [{name: TZ, value: UTC}]
  extraVolumes: [{name: scratch, emptyDir: {}}]
  extraVolumeMounts: [{name: scratch, mountPath: /scratch}]
proxies:
  <<: *pods
  service: {type: LoadBalancer, port: 3307, nodePort: 30306, labels: {exposed: "true"}, loadBalancerSourceRanges: [10.0.0.0/8]}
proxysql:
  metrics: {enabled: true}
networkPolicy: {enabled: true}
