package main

// The fields of the scheduler API that this framework reads. It writes its calls as plain objects.

type Object = map[string]any

type ID struct {
	Value string `json:"value"`
}

// Event is also the form of an answer.
type Event struct {
	Type       string
	StreamID   string `json:"stream_id"`
	Epoch      uint64
	Subscribed struct {
		HeartbeatSeconds float64 `json:"heartbeat_interval_seconds"`
	}
	Offers struct{ Offers []Offer }
	Update struct{ Status Status }
	Error  *Refusal
}

type Refusal struct {
	Code    string
	Message string
}

func (r *Refusal) Error() string {
	return r.Message
}

type Offer struct {
	ID        ID
	AgentID   ID `json:"agent_id"`
	Resources []struct {
		Name   string
		Scalar struct{ Value float64 }
	}
}

func (o Offer) Amount(name string) (sum float64) {
	for _, resource := range o.Resources {
		if resource.Name == name {
			sum += resource.Scalar.Value
		}
	}
	return sum
}

type Status struct {
	TaskID  ID `json:"task_id"`
	AgentID ID `json:"agent_id"`
	State   string
	Message string
	UUID    string // empty if it needs no acknowledgement

	Timestamp       float64
	UnreachableTime struct{ Nanoseconds float64 } `json:"unreachable_time"`
}

// How long to wait for an unreachable agent.
const unreachableSeconds = 30

// IsLost tells whether the task needs a replacement through no fault of its command.
func (s Status) IsLost() bool {
	switch s.State {
	case "TASK_DROPPED", "TASK_GONE", "TASK_GONE_BY_OPERATOR", "TASK_KILLED", "TASK_UNKNOWN":
		return true
	case "TASK_UNREACHABLE":
		// Reconciliation repeats this state. Both times come from the master's clock.
		return s.Timestamp-s.UnreachableTime.Nanoseconds/1e9 >= unreachableSeconds
	}
	return false
}
