using RaftKv.Rigs;
using RaftKv.Sim.Programs;
using RaftKv.SystemTests.Documents;
using Xunit;
using Xunit.Abstractions;

namespace RaftKv.SystemTests.Programs;

/// <summary>A <see cref="BugSearch"/> finds each bug of <c>samples/Shop</c>.</summary>
[Trait("Length", "long")]
public sealed class ShopTests(SharedWorkers workers, ITestOutputHelper output) : IClassFixture<SharedWorkers>
{
    private readonly BugSearch _search = new(workers, output);

    private static ProgramOptions Repaired => ShopWith("lock,key,outbox");

    [PostgresFact]
    public void Without_the_lock_an_update_is_lost() =>
        _search.Find(ShopWith("key,outbox"), "^the stock adds up: ", Repaired);

    [PostgresFact]
    public void Without_the_key_a_retry_charges_twice() =>
        _search.Find(ShopWith("lock,outbox"), "^no order is charged twice: ", Repaired);

    [PostgresFact]
    public void Without_the_outbox_a_message_is_lost() =>
        _search.Find(ShopWith("lock,key"), "^each order is charged: ", Repaired);

    [PostgresFact]
    public void The_fixed_shop_passes() => _search.Pass(Repaired, few: 5);

    private static ProgramOptions ShopWith(string fixes)
    {
        const string Shop = "Samples.Shop";
        var system = new SystemFile(
            Path.Combine(Repository.Root, "samples/Shop/shop.json"), RaftKv.Sim.Commands.RunCommand.Kinds).Read();
        return system.WithPaths(
            path => SampleRunTests.ProgramOf($"samples/Shop/{Path.GetFileNameWithoutExtension(path)}")) with
        {
            Environment = Variables.With(Variables.None, "Fixes", fixes),
            Recovery = TimeSpan.FromMinutes(1),
            ClientMethod = new(Shop, "PlaceOrdersAsync"),
            Properties =
            [
                new(PropertyKind.Always, "the stock adds up", new(Shop, "StockAddsUpAsync")),
                new(PropertyKind.Always, "no order is charged twice", new(Shop, "NoOrderIsChargedTwiceAsync")),
                new(PropertyKind.Eventually, "each order is charged", new(Shop, "EachOrderIsChargedAsync")),
            ],
        };
    }
}
