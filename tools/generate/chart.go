package generate

import (
	"github.com/invopop/jsonschema"

	"github.com/remora-ha/remora/sidecar/config"
)

// chartValues are the values of the Helm chart. Its values.yaml describes them.
type chartValues struct {
	FullName          string            `yaml:"fullnameOverride"`
	Name              string            `yaml:"nameOverride"`
	CommonLabels      map[string]string `yaml:"commonLabels"`
	CommonAnnotations map[string]string `yaml:"commonAnnotations"`
	ServiceAccount    struct {
		Create      bool              `yaml:"create"`
		Name        string            `yaml:"name"`
		Annotations map[string]string `yaml:"annotations"`
	} `yaml:"serviceAccount"`
	Config   config.Config `yaml:"config"`
	Accounts struct {
		VotersSecret  string   `yaml:"votersSecret" jsonschema:"minLength=1"`
		ProxiesSecret string   `yaml:"proxiesSecret" jsonschema:"minLength=1"`
		ProxiesKeys   []string `yaml:"proxiesKeys"`
	} `yaml:"accounts"`
	Credentials struct {
		Generate bool `yaml:"generate"`
	} `yaml:"credentials"`
	Files            map[string]string `yaml:"files"`
	Image            chartImage        `yaml:"image"`
	ImagePullSecrets []object          `yaml:"imagePullSecrets"`
	HostAliases      []object          `yaml:"hostAliases"`
	PodSecurity      object            `yaml:"podSecurityContext"`
	Voters           chartVoters       `yaml:"voters"`
	Proxies          chartProxies      `yaml:"proxies"`
	ProxySQL         chartProxySQL     `yaml:"proxysql"`
	NetworkPolicy    struct {
		Raft        bool     `yaml:"raft"`
		Enabled     bool     `yaml:"enabled"`
		APIFrom     []object `yaml:"apiFrom"`
		MetricsFrom []object `yaml:"metricsFrom"`
		MySQLFrom   []object `yaml:"mysqlFrom"`
	} `yaml:"networkPolicy"`
	ServiceMonitor struct {
		Enabled bool              `yaml:"enabled"`
		Alerts  bool              `yaml:"alerts"`
		Labels  map[string]string `yaml:"labels"`
	} `yaml:"serviceMonitor"`
	CertManager struct {
		Enabled   bool              `yaml:"enabled"`
		IssuerRef map[string]string `yaml:"issuerRef"`
	} `yaml:"certManager"`
	Global object `yaml:"global"` // a parent chart can add its own keys
}

type chartImage struct {
	Repository string `yaml:"repository" jsonschema:"minLength=1"`
	Tag        string `yaml:"tag"`
	PullPolicy string `yaml:"pullPolicy" jsonschema:"enum=Always,enum=IfNotPresent,enum=Never"`
}

type chartPod struct {
	Resources         object            `yaml:"resources"`
	Annotations       map[string]string `yaml:"podAnnotations"`
	NodeSelector      map[string]string `yaml:"nodeSelector"`
	Tolerations       []object          `yaml:"tolerations"`
	PriorityClassName string            `yaml:"priorityClassName"`
	Labels            map[string]string `yaml:"podLabels"`
	Affinity          object            `yaml:"affinity"`
	Spread            []object          `yaml:"topologySpreadConstraints"`
	Env               []object          `yaml:"extraEnv"`
	Volumes           []object          `yaml:"extraVolumes"`
	Mounts            []object          `yaml:"extraVolumeMounts"`
}

type chartVoters struct {
	chartPod
	Replicas     int    `yaml:"replicas" jsonschema:"enum=3,enum=5,enum=7"`
	OnePerNode   bool   `yaml:"onePerNode"`
	Storage      string `yaml:"storage" jsonschema:"pattern=^[0-9]+[MGT]i$"`
	StorageClass string `yaml:"storageClass"`
	Recover      string `yaml:"recover"`
}

type chartProxies struct {
	chartPod
	Replicas     int           `yaml:"replicas" jsonschema:"minimum=0"`
	Config       config.Config `yaml:"config"`
	DrainSeconds int           `yaml:"drainSeconds" jsonschema:"minimum=0,maximum=600"`
	GraceSeconds int           `yaml:"terminationGracePeriodSeconds" jsonschema:"minimum=20,maximum=3600"`
	Service      chartService  `yaml:"service"`
}

type chartService struct {
	Type              string            `yaml:"type" jsonschema:"enum=ClusterIP,enum=NodePort,enum=LoadBalancer"`
	Port              int               `yaml:"port" jsonschema:"minimum=1,maximum=65535"`
	NodePort          int               `yaml:"nodePort" jsonschema:"minimum=1,maximum=65535"`
	Labels            map[string]string `yaml:"labels"`
	Annotations       map[string]string `yaml:"annotations"`
	ClusterIP         string            `yaml:"clusterIP"`
	ExternalIPs       []string          `yaml:"externalIPs"`
	LoadBalancerClass string            `yaml:"loadBalancerClass"`
	LoadBalancerIP    string            `yaml:"loadBalancerIP"`
	SourceRanges      []string          `yaml:"loadBalancerSourceRanges"`
	ExternalTraffic   string            `yaml:"externalTrafficPolicy" jsonschema:"enum=Cluster,enum=Local"`
	InternalTraffic   string            `yaml:"internalTrafficPolicy" jsonschema:"enum=Cluster,enum=Local"`
	Distribution      string            `yaml:"trafficDistribution"`
	SessionAffinity   string            `yaml:"sessionAffinity" jsonschema:"enum=None,enum=ClientIP"`
	IPFamilies        []string          `yaml:"ipFamilies"`
	IPFamilyPolicy    string            `yaml:"ipFamilyPolicy"`
}

type chartProxySQL struct {
	Image      chartImage  `yaml:"image"`
	Variables  object      `yaml:"variables"`
	Users      []chartUser `yaml:"users"`
	QueryRules []object    `yaml:"queryRules"`
	Metrics    struct {
		Enabled bool `yaml:"enabled"`
	} `yaml:"metrics"`
}

// chartUser is a row of ProxySQL's mysql_users, without the password.
type chartUser struct {
	Username              string `yaml:"username" jsonschema:"required,pattern=^[A-Za-z0-9_][A-Za-z0-9_.-]*$"`
	DefaultHostgroup      int    `yaml:"default_hostgroup" jsonschema:"required,minimum=0"`
	DefaultSchema         string `yaml:"default_schema" jsonschema:"pattern=^[^']*$"`
	MaxConnections        int    `yaml:"max_connections" jsonschema:"minimum=0"`
	UseSSL                int    `yaml:"use_ssl" jsonschema:"enum=0,enum=1"`
	TransactionPersistent int    `yaml:"transaction_persistent" jsonschema:"enum=0,enum=1"`
	FastForward           int    `yaml:"fast_forward" jsonschema:"enum=0,enum=1"`
}

// chartSchema includes Remora's configuration, so that Helm rejects a misspelled key there too.
func chartSchema() *jsonschema.Schema {
	r := reflector(nil)
	r.FieldNameTag, r.RequiredFromJSONSchemaTags, r.ExpandedStruct = "yaml", true, true
	s := r.Reflect(chartValues{})
	s.Version = "http://json-schema.org/draft-07/schema#" // the newest that Helm 3 knows
	return s
}
