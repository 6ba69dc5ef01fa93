using RaftKv.Classes;

namespace RaftKv.Bench;

/// <summary>A replicated class whose objects have eleven fields and a timer each.</summary>
[ClassVersion(1)]
internal class Accounts
{
    private readonly Dictionary<string, Account> _accounts = [];

    private enum Plan
    {
        Free,
        Team,
        Business,
    }

    public void Open(int count)
    {
        var now = Replicated.Time.GetUtcNow();
        foreach (var number in Enumerable.Range(_accounts.Count, count))
        {
            var id = IdOf(number);
            var timer = Replicated.CallAt(now.AddDays(30), () => Reset(id));
            _accounts[id] = new Account($"owner {number}", (Plan)(number % 3), now, Replicated.NewGuid(), timer);
        }
    }

    public decimal Charge(int number)
    {
        var account = _accounts[IdOf(number % _accounts.Count)];
        account.Used++;
        account.ChargedAt = Replicated.Time.GetUtcNow();
        account.IsBlocked = account.Used > account.Quota;
        return --account.Balance;
    }

    /// <summary>The number of all charges, and a checksum of their accounts and times.</summary>
    [Query]
    public (long Charges, long Checksum) Audit() => (
        _accounts.Values.Sum(account => account.Used),
        _accounts.Values.Sum(account => account.Used * account.ResetTimer * account.ChargedAt.Millisecond));

    [Timer]
    public void Reset(string id) => _accounts[id].Used = 0;

    private static string IdOf(int number) => $"account-{unchecked((uint)number * 2654435761u):x8}";

    [ClassVersion(2)]
    public sealed class WithNewField : Accounts
    {
        public int Fee { get; set; }
    }

    [ClassVersion(3)]
    [Removed(nameof(Fee))]
    public sealed class WithRemovedField : Accounts
    {
        public int Fee { get; set; }
    }

    private sealed record Account(string Owner, Plan Plan, DateTimeOffset OpenedAt, Guid Key, long ResetTimer)
    {
        public decimal Balance { get; set; } = 100.25m;

        public long Used { get; set; }

        public long Quota { get; } = 100_000;

        public bool IsBlocked { get; set; }

        public DateTimeOffset ChargedAt { get; set; }

        public List<long> Holds { get; } = [];
    }
}
