using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using RaftKv.Classes;
using RaftKv.Sim.Checks;

namespace RaftKv.Sim.Clients;

/// <summary>
/// The class that some seeds of the store's sweep host. Its answers depend on what a snapshot could lose: the order of
/// items, a comparer, the type of a record, and which objects are shared. This first release declares no version.
/// </summary>
internal class Ledger
{
    /// <summary>So many linked objects do not fit into one line of a snapshot.</summary>
    private const int LongChain = 70;

    /// <summary>A server reserves memory for a query with so long an argument.</summary>
    private const int LongTitle = 400;

    private static readonly string?[] _notes = [null, "rent", "RENT", "\ud800"];

    /// <summary>Accounts from before a server's snapshot share a copy of it, and later ones this list itself.</summary>
    private static readonly IReadOnlyList<string> _currencies = ["EUR"];

    private readonly Dictionary<int, Account> _accounts = [];
    private readonly SortedDictionary<string, Account> _byNote = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<(int Account, bool IsDebit)> _kinds = [];
    private readonly Stack<Booking> _undoable = [];
    private readonly SortedDictionary<Guid, long> _orders = [];
    private Carry? _carried;
    private long _bookings;

    /// <summary>
    /// No command reads or writes it, so <see cref="ClassDrift"/> can change it without changing a result.
    /// </summary>
    internal long Stray { get; set; }

    public static ClassUnderTest Test { get; } = Releases()
        .WithCall<Ledger>((ledger, draw) =>
            ledger.Book(draw.Choose("account", 3), draw.Choose("amount", 9) - 3, _notes[draw.Choose("note", 4)]))
        .WithCall<Ledger>((ledger, draw) => ledger.Close(draw.Choose("account", 9), draw.Choose("carry", 20) == 1))
        .WithCall<Ledger>((ledger, draw) => ledger.Undo())
        .WithCall<Ledger>((ledger, draw) => ledger.Split(draw.Choose("account", 3), draw.Choose("parts", 3)))
        .WithCall<Ledger>((ledger, draw) => ledger.Order(draw.Choose("delay", 400)))
        .WithCall<Third>((ledger, draw) => ledger.Waive())
        .WithCall<Third>((ledger, draw) =>
            ledger.Choose(draw.Choose("trial", 3) == 0 ? Third.Tariff.Trial : default, draw.Choose("later", 3) * 100))
        .WithCall<Ledger>((ledger, draw) => ledger.BalanceOf(draw.Choose("account", 3)))
        .WithCall<Ledger>((ledger, draw) => ledger.Report(new string('.', LongTitle)));

    public virtual long Book(int account, int amount, string? note = null)
    {
        var balance = BalanceOf(account) + amount;
        if (balance < 0)
            throw new CommandRefusedException($"account {account} lacks {-balance}");
        _accounts.TryAdd(account, new Account());
        var booked = _accounts[account];
        booked.Balance = balance;
        _kinds.Add((account, amount < 0));
        if (note is not null)
            _byNote[note] = booked;
        _undoable.Push(amount < 0 ? new Debit(booked, -amount) : new Credit(booked, amount));
        return ++_bookings;
    }

    public void Close(int account, bool carries)
    {
        _accounts.Remove(account);
        _kinds.RemoveWhere(kind => kind.Account == account);
        _carried = null;
        for (var links = carries ? LongChain : 0; links > 0; links--)
            _carried = new Carry { Earlier = _carried };
    }

    /// <summary>With a version, it may throw after its change.</summary>
    public long Split(int account, int parts) =>
        Book(account, 1) / (Replicated.Version > 0 ? parts : Math.Max(parts, 1));

    /// <summary>Books something later. Of too many orders, it cancels the oldest.</summary>
    public Guid Order(int delayMs)
    {
        if (Replicated.Version == 0)
            return default;
        if (delayMs % 4 == 0)
            RemindAt(Replicated.Time.GetUtcNow().AddMilliseconds(delayMs), _notes[delayMs % 3]);
        if (_orders.Count > 1 && _orders.Remove(_orders.Keys.First(), out var oldest) && !Replicated.Cancel(oldest))
            throw new InvalidOperationException($"timer {oldest} is lost");
        var id = Replicated.NewGuid();
        var due = Replicated.Time.GetUtcNow().AddMilliseconds(delayMs);
        _orders.Add(id, Replicated.CallAt(due, () => Execute(id, due)));
        return id;
    }

    [Timer]
    [SuppressMessage("ApiDesign", "RS0030", Justification = "These random numbers come from the log.")]
    public void Execute(Guid order, DateTimeOffset due)
    {
        if (!_orders.Remove(order) || Replicated.Time.GetUtcNow() < due)
            throw new InvalidOperationException($"the timer of {order} runs early, twice, or although it was canceled");
        Split(account: 0, parts: Replicated.Random.Next(3));
    }

    [Timer]
    public void Remind(string note) => Book(account: 1, amount: -1, note);

    [FreesMemory]
    public long? Undo()
    {
        _carried = null;
        if (!_undoable.TryPop(out var last))
            return null;
        last.Account.Balance -= last.Change;
        return last.Change;
    }

    [Query]
    public long BalanceOf(int account) => _accounts.GetValueOrDefault(account)?.Balance ?? 0;

    [Query]
    public (int Title, int Kinds, long[] ByNote, int Carried) Report(string title) =>
        (title.Length, _kinds.Count, [.. _byNote.Values.Select(account => account.Balance)], _carried?.Length ?? 0);

    private static ClassUnderTest Releases() => new(typeof(Third))
    {
        Older = [new(typeof(Ledger)), new(typeof(First)), new(typeof(Second))],
        Exceptions = [typeof(DivideByZeroException), typeof(NoteRefusedException)],
        DrawsAwkward = false,
    };

    /// <summary>Sets a timer. Its note may be null, which only the rules of format 6 accept.</summary>
    private void RemindAt(DateTimeOffset time, string? note)
    {
        try
        {
            Replicated.CallAt(time, () => Remind(note!));
        }
        catch (ArgumentException) when (note is null)
        {
            throw new NoteRefusedException();
        }
    }

    /// <summary>The test accepts this exception, so that it need not accept every wrong argument.</summary>
    private sealed class NoteRefusedException : Exception;

    [ClassVersion(1)]
    [IdempotencyKeys(seconds: 2)]
    private sealed class First : Ledger;

    /// <summary>Has new fields, a new command, and a new rule for an old command.</summary>
    private abstract class WithFees : Ledger
    {
        private long _fees = 100;
        private ImmutableList<decimal> _rates = [];

        public override long Book(int account, int amount, string? note = null)
        {
            var number = base.Book(account, amount, note);
            // Servers count different fees during the upgrade, which must not show.
            if (Replicated.Version > 0)
                _fees++;
            return Replicated.Version >= 2 ? number + _fees : number;
        }

        public long Waive()
        {
            _rates = [.. _rates.TakeLast(1), _fees / 100m];
            return --_fees;
        }
    }

    [ClassVersion(2)]
    [IdempotencyKeys(seconds: 1)]
    private sealed class Second : WithFees
    {
        private Tariff _tariff;

        public enum Tariff
        {
            Standard,
            Trial,
        }

        public Tariff Choose(Tariff tariff, int delayMs)
        {
            if (delayMs == 0)
                return _tariff = tariff;
            Replicated.CallAt(Replicated.Time.GetUtcNow().AddMilliseconds(delayMs), () => Choose(tariff, 0));
            return _tariff;
        }
    }

    /// <summary>Removes an enum member, which clients go on sending, and which the state or a timer may hold.</summary>
    [ClassVersion(3)]
    [IdempotencyKeys(seconds: 4)]
    private sealed class Third : WithFees
    {
        private Tariff _tariff;

        [Removed(nameof(Trial))]
        public enum Tariff
        {
            Standard,
            Trial,
        }

        public Tariff Choose(Tariff tariff, int delayMs)
        {
            if (delayMs == 0)
                return _tariff = tariff;
            Replicated.CallAt(Replicated.Time.GetUtcNow().AddMilliseconds(delayMs), () => Choose(tariff, 0));
            return _tariff;
        }
    }

    private sealed class Account
    {
        public long Balance { get; set; }

        public IReadOnlyList<string> In { get; } = _currencies;
    }

    private sealed class Carry
    {
        public Carry? Earlier { get; init; }

        public int Length => 1 + (Earlier?.Length ?? 0);
    }

    private abstract record Booking(Account Account, long Change);

    private sealed record Credit(Account Account, int Amount) : Booking(Account, Amount);

    private sealed record Debit(Account Account, int Amount) : Booking(Account, -Amount);
}
