using RaftKv.Classes;
using RaftKv.Sim.Checks;

namespace RaftKv.Sim.Workload;

/// <summary>The class that some seeds of the store's sweep host. It numbers its bookings.</summary>
internal sealed class Ledger
{
    private readonly Dictionary<int, long> _balances = [];
    private long _bookings;

    public static ClassUnderTest Test { get; } = new ClassUnderTest(typeof(Ledger))
        .WithCall<Ledger>((ledger, draw) => ledger.Book(draw.Choose("account", 3), draw.Choose("amount", 9) - 3))
        .WithCall<Ledger>((ledger, draw) => ledger.Close(draw.Choose("account", 9)))
        .WithCall<Ledger>((ledger, draw) => ledger.BalanceOf(draw.Choose("account", 3)));

    public long Book(int account, int amount)
    {
        var balance = BalanceOf(account) + amount;
        if (balance < 0)
            throw new CommandRefusedException($"account {account} lacks {-balance}");
        _balances[account] = balance;
        return ++_bookings;
    }

    public void Close(int account) => _balances.Remove(account);

    [Query]
    public long BalanceOf(int account) => _balances.GetValueOrDefault(account);
}
