using RaftKv.Sim;
using RaftKv.Sim.World;

namespace Samples;

public sealed class ShopScenario(bool flushesFirst) : Scenario<ScenarioSettings>
{
    protected override ScenarioSettings Draw(IDecisions choose) => new() { Faults = FaultSettings.Draw(choose) };

    protected override void Run(ScenarioRun run, ScenarioSettings settings)
    {
        var confirmed = new List<string>();
        Shop? shop = null;
        var server = run.World.AddNode("shop", async platform =>
        {
            shop = new Shop(platform, flushesFirst);
            await shop.OpenAsync();
            if (confirmed.Except(shop.Orders).FirstOrDefault() is { } lost)
                run.Fail("no confirmed order is lost", $"{lost} is missing after a restart");
        });
        run.Describe(server, () => new NodeState(shop!.IsOpen ? "Open" : "Recovering"));

        var customer = run.World.AddNode("customer", _ => { });
        run.Repeat("order", customer, TimeSpan.FromMilliseconds(100), async (platform, choose) =>
        {
            var order = $"order {choose.Choose("number", 1_000_000)}";
            if (await Shop.OrderAsync(platform, order))
                confirmed.Add(order);
        });
        run.RunWithFaults(server);
        run.World.RunFor(TimeSpan.FromSeconds(5));
    }
}
