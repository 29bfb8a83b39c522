import java.util.List;
import java.util.Map;
import org.apache.storm.Config;
import org.apache.storm.StormSubmitter;
import org.apache.storm.shade.org.apache.curator.framework.CuratorFramework;
import org.apache.storm.shade.org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.storm.shade.org.apache.curator.framework.recipes.atomic.DistributedAtomicLong;
import org.apache.storm.shade.org.apache.curator.retry.RetryOneTime;
import org.apache.storm.spout.SpoutOutputCollector;
import org.apache.storm.task.TopologyContext;
import org.apache.storm.topology.BasicOutputCollector;
import org.apache.storm.topology.OutputFieldsDeclarer;
import org.apache.storm.topology.TopologyBuilder;
import org.apache.storm.topology.base.BaseBasicBolt;
import org.apache.storm.topology.base.BaseRichSpout;
import org.apache.storm.tuple.Fields;
import org.apache.storm.tuple.Tuple;
import org.apache.storm.utils.NimbusClient;
import org.apache.storm.utils.Utils;

/**
 * Submits a topology of three workers, and prints the address of the leading Nimbus. The topology counts the tuples
 * that a bolt in every worker has acknowledged, so the count only grows while all workers run. It is kept in ZooKeeper.
 */
public class Counting {
  public static void main(String[] args) throws Exception {
    var builder = new TopologyBuilder();
    builder.setSpout("counter", new Counter());
    builder.setBolt("witness", new Witness(), 3).allGrouping("counter");

    var config = new Config();
    config.setNumWorkers(3);
    config.setNumAckers(1);
    config.setMaxSpoutPending(10);
    config.setMessageTimeoutSecs(10);
    // Idle executors would poll a thousand times a second.
    config.put(Config.TOPOLOGY_BOLT_WAIT_PROGRESSIVE_LEVEL2_COUNT, 0);
    config.put(Config.TOPOLOGY_BOLT_WAIT_PROGRESSIVE_LEVEL3_SLEEP_MILLIS, 50);
    config.put(Config.TOPOLOGY_SPOUT_WAIT_PROGRESSIVE_LEVEL3_SLEEP_MILLIS, 50);
    StormSubmitter.submitTopology("counting", config, builder.createTopology());

    try (var nimbus = NimbusClient.Builder.withConf(Utils.readStormConfig()).build()) {
      System.out.println("leader " + nimbus.getClient().getLeader().get_host());
    }
  }

  static class Counter extends BaseRichSpout {
    private SpoutOutputCollector collector;
    private DistributedAtomicLong count;
    private long sentAt;

    @Override
    public void open(Map<String, Object> config, TopologyContext context, SpoutOutputCollector collector) {
      this.collector = collector;
      CuratorFramework zooKeeper =
          CuratorFrameworkFactory.newClient("zookeeper-0,zookeeper-1,zookeeper-2", new RetryOneTime(1000));
      zooKeeper.start();
      count = new DistributedAtomicLong(zooKeeper, "/count", new RetryOneTime(1000));
    }

    @Override
    public void nextTuple() {
      long now = System.currentTimeMillis();
      if (now - sentAt < 250) return;
      sentAt = now;
      collector.emit(List.of(now), now);
    }

    @Override
    public void ack(Object id) {
      try {
        var result = count.increment();
        if (result.succeeded()) System.out.println("counted " + result.postValue());
      } catch (Exception error) {
        System.out.println("could not count: " + error);
      }
    }

    @Override
    public void declareOutputFields(OutputFieldsDeclarer declarer) {
      declarer.declare(new Fields("time"));
    }
  }

  static class Witness extends BaseBasicBolt {
    @Override
    public void execute(Tuple tuple, BasicOutputCollector collector) {}

    @Override
    public void declareOutputFields(OutputFieldsDeclarer declarer) {}
  }
}
