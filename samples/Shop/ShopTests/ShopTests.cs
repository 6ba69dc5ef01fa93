using RaftKv.Sim;
using Xunit;

namespace Samples;

public sealed class ShopTests
{
    private static ProgramTest Test => ProgramTest.Of(
            SimService.Postgres("db"),
            SimService.Of("store", "Store.dll").WithCopies(2).WithSetup("migrate"),
            SimService.Of("payments", "Payments.dll"),
            SimService.Of("billing", "Billing.dll"))
        .WithEnvironment("Fixes", Environment.GetEnvironmentVariable("FIXES") ?? "")
        .Client(Shop.PlaceOrdersAsync)
        .Always("the stock adds up", Shop.StockAddsUpAsync)
        .Always("no order is charged twice", Shop.NoOrderIsChargedTwiceAsync)
        .Eventually("each order is charged", Shop.EachOrderIsChargedAsync);

    [Fact]
    public void Survives() => Test.Run(firstSeed: 1, lastSeed: 50);

    [Fact]
    public void ARetryChargesOnce() => Test
        .With(FaultKinds.None)
        .Once(ScriptedFault.LoseAnswer(to: "payments", containing: "POST /charges").From("billing"))
        .Run(1, 3);

    [Fact]
    public void ACrashLosesNoMessage() => Test
        .With(FaultKinds.None)
        .Once(ScriptedFault.CrashAtAnswer("store", to: "db", containing: "COMMIT").After("INSERT INTO orders"))
        .Run(1, 3);
}
