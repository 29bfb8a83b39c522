// A framework that runs a command COUNT times, each with its number in INDEX.
//
//	go build
//	./framework NAME COUNT COMMAND
//
// Meseta's docs/develop/scheduler-api.md explains each step. With the login of a task, or under
// "meseta framework run", it takes its id, its role and its user from the environment.
package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"
	"uuid"
)

const taskCPUs, taskMem = 0.25, 32

type launch struct {
	index   int
	agentID ID
}

type Framework struct {
	broker            *Broker
	id, name, command string

	waiting  []int         // the indexes that need a task
	launched map[ID]launch // by task id, until the task has ended
	failed   bool

	streamID string        // of the current subscription; empty without one
	greeted  bool          // whether it has had its SUBSCRIBED event
	epoch    uint64        // of the master that accepted it
	patience time.Duration // the longest silence of that master
	heardAt  time.Time
}

// run returns the exit code.
func (f *Framework) run(signals <-chan os.Signal) (int, error) {
	for !f.failed && len(f.waiting)+len(f.launched) > 0 {
		if f.streamID == "" {
			if err := f.subscribe(); err != nil {
				return 1, err
			}
		}
		select {
		case event := <-f.broker.Events:
			if err := f.onEvent(event); err != nil {
				return 1, err
			}
		case <-time.After(time.Second):
			if time.Since(f.heardAt) > f.patience {
				f.loseSubscription("the master is silent")
			}
		case received := <-signals:
			return 128 + int(received.(syscall.Signal)), f.tearDown()
		}
	}
	if f.failed {
		return 1, f.tearDown()
	}
	return 0, f.tearDown()
}

// subscribe returns an error only if another attempt would fail too.
func (f *Framework) subscribe() error {
	info := Object{
		"id":               ID{f.id},
		"name":             f.name,
		"role":             cmp.Or(os.Getenv("MESETA_FRAMEWORK_ROLE"), "*"),
		"user":             cmp.Or(os.Getenv("MESETA_FRAMEWORK_USER"), "nobody"),
		"checkpoint":       true,
		"failover_timeout": 600,
		"capabilities":     []Object{{"type": "PARTITION_AWARE"}, {"type": "GPU_RESOURCES"}},
	}
	if owner := os.Getenv("MESETA_FRAMEWORK_OWNER"); owner != "" {
		info["labels"] = Object{"labels": []Object{{"key": "meseta.owner", "value": owner}}}
	}
	f.streamID = ""
	// Later, reuse_id would undo a teardown by an operator.
	subscribe := Object{"framework_info": info, "reuse_id": f.epoch == 0}
	answer := f.broker.Request(f.call("SUBSCRIBE", subscribe))
	if answer.Error != nil {
		switch answer.Error.Code {
		case "DENIED", "FRAMEWORK_REMOVED", "INVALID_FRAMEWORK", "INVALID_MESSAGE":
			return answer.Error
		}
		fmt.Println("cannot subscribe yet:", answer.Error)
		return nil
	}
	f.streamID, f.epoch, f.greeted = answer.StreamID, answer.Epoch, false
	f.patience = time.Duration(3 * answer.Subscribed.HeartbeatSeconds * float64(time.Second))
	f.heardAt = time.Now()
	fmt.Println("subscribed in epoch", f.epoch)
	return nil
}

func (f *Framework) loseSubscription(reason string) {
	if f.streamID != "" {
		fmt.Println("subscribing again:", reason)
	}
	f.streamID = ""
}

func (f *Framework) onEvent(event Event) error {
	if event.Type == "RECONNECTED" {
		f.loseSubscription("the connection was interrupted")
	} else if event.Type == "LEADER_ELECTED" && event.Epoch > f.epoch {
		f.loseSubscription("another master leads")
	}
	// Other events may come from a former leader, or be meant for another instance.
	if f.streamID == "" || event.StreamID != f.streamID {
		return nil
	}
	f.heardAt = time.Now()
	switch event.Type {
	case "SUBSCRIBED":
		if f.greeted {
			f.loseSubscription("events were lost")
			return nil
		}
		f.greeted = true
		f.send("RECONCILE", Object{"tasks": []Object{}})
	case "HEARTBEAT":
		f.reconcile()
	case "OFFERS":
		for _, offer := range event.Offers.Offers {
			f.onOffer(offer)
		}
	case "UPDATE":
		f.onUpdate(event.Update.Status)
	case "ERROR":
		if event.Error.Code != "RATE_LIMITED" {
			return event.Error
		}
		f.loseSubscription("calls were dropped")
	}
	return nil
}

// Only a task that is named gets an answer if its launch was lost.
func (f *Framework) reconcile() {
	var tasks []Object
	for taskID, each := range f.launched {
		tasks = append(tasks, Object{"task_id": taskID, "agent_id": each.agentID})
	}
	if len(tasks) > 0 {
		f.send("RECONCILE", Object{"tasks": tasks})
	}
}

func (f *Framework) onOffer(offer Offer) {
	room := int(min(offer.Amount("cpus")/taskCPUs, offer.Amount("mem")/taskMem))
	var tasks []Object
	for len(f.waiting) > 0 && len(tasks) < room {
		tasks = append(tasks, f.newTask(f.waiting[0], offer.AgentID))
		f.waiting = f.waiting[1:]
	}
	if len(f.waiting) == 0 {
		f.send("SUPPRESS", Object{})
	}
	if len(tasks) == 0 {
		f.send("DECLINE", Object{"offer_ids": []ID{offer.ID}})
		return
	}
	operation := Object{"type": "LAUNCH", "launch": Object{"task_infos": tasks}}
	f.send("ACCEPT", Object{"offer_ids": []ID{offer.ID}, "operations": []Object{operation}})
}

func (f *Framework) newTask(index int, agentID ID) Object {
	// Each attempt has its own id, so a late update cannot be mistaken for that of another.
	taskID := ID{fmt.Sprintf("%d-%s", index, uuid.New())}
	f.launched[taskID] = launch{index, agentID}
	variables := []Object{{"name": "INDEX", "value": strconv.Itoa(index)}}
	return Object{
		"name":      fmt.Sprintf("%s-%d", f.name, index),
		"task_id":   taskID,
		"agent_id":  agentID,
		"resources": []Object{scalar("cpus", taskCPUs), scalar("mem", taskMem)},
		"command":   Object{"value": f.command, "environment": Object{"variables": variables}},
	}
}

func scalar(name string, value float64) Object {
	return Object{"name": name, "type": "SCALAR", "scalar": Object{"value": value}}
}

func (f *Framework) onUpdate(status Status) {
	if task, isKnown := f.launched[status.TaskID]; isKnown {
		// Reconciliation mostly repeats what is known.
		if status.UUID != "" || status.State != "TASK_RUNNING" {
			line := fmt.Sprintf("task %d: %s %s", task.index, status.State, status.Message)
			fmt.Println(strings.TrimSpace(line))
		}
		switch {
		case status.State == "TASK_FINISHED":
			delete(f.launched, status.TaskID)
		case status.State == "TASK_FAILED", status.State == "TASK_ERROR":
			f.failed = true
		case status.IsLost():
			delete(f.launched, status.TaskID)
			f.waiting = append(f.waiting, task.index)
			f.send("REVIVE", Object{})
		}
	} else if status.State == "TASK_RUNNING" {
		// An earlier instance launched it, or it was replaced already.
		f.send("KILL", Object{"task_id": status.TaskID})
	}
	if status.UUID != "" {
		which := Object{"agent_id": status.AgentID, "task_id": status.TaskID, "uuid": status.UUID}
		f.send("ACKNOWLEDGE", which)
	}
}

// tearDown ends the framework and kills its tasks. The leader may change meanwhile.
func (f *Framework) tearDown() error {
	if f.epoch == 0 {
		return nil
	}
	for range 10 {
		refusal := f.broker.Request(f.call("TEARDOWN", nil)).Error
		if refusal == nil || refusal.Code == "FRAMEWORK_REMOVED" {
			fmt.Println("torn down")
			return nil
		}
		switch refusal.Code {
		case "NOT_SUBSCRIBED", "UNKNOWN_FRAMEWORK":
			if err := f.subscribe(); err != nil {
				return err
			}
		case "NO_LEADER":
			time.Sleep(2 * time.Second)
		default:
			return refusal
		}
	}
	return errors.New("cannot tear down: the tasks run until the failover time-out ends")
}

func (f *Framework) send(kind string, body Object) {
	f.broker.Send(f.call(kind, body))
}

func (f *Framework) call(kind string, body Object) Object {
	call := Object{"type": kind, "framework_id": ID{f.id}}
	if f.streamID != "" {
		call["stream_id"] = f.streamID
	}
	if body != nil {
		call[strings.ToLower(kind)] = body
	}
	return call
}

func start(name string, count int, command string) (int, error) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGINT, syscall.SIGTERM)
	id := cmp.Or(os.Getenv("MESETA_FRAMEWORK_ID"), name)
	broker, err := Connect(id)
	if err != nil {
		return 1, err
	}
	defer broker.Close()
	f := Framework{broker: broker, id: id, name: name, command: command, launched: map[ID]launch{}}
	for index := range count {
		f.waiting = append(f.waiting, index)
	}
	return f.run(signals)
}

func main() {
	if len(os.Args) != 4 {
		exitWithUsage()
	}
	count, err := strconv.Atoi(os.Args[2])
	if err != nil || count < 0 {
		exitWithUsage()
	}
	code, err := start(os.Args[1], count, os.Args[3])
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
	os.Exit(code)
}

func exitWithUsage() {
	fmt.Fprintln(os.Stderr, "usage: framework NAME COUNT COMMAND")
	os.Exit(2)
}
