using RaftKv.Scheduling;
using RaftKv.Sim.Settings;

namespace RaftKv.Sim.Checks.Etcd;

/// <summary>The room for responses that the settings of a seed give a member, and the shares of the manual.</summary>
internal sealed class ExitRoom(MemoryAccount account, EtcdSettings settings)
{
    private const int SharesOfLimit = 8;

    /// <summary>More than any response of a seed.</summary>
    private const int AmpleBytes = 4 << 20;

    /// <summary>The memory for all unsent responses of a use.</summary>
    public long LimitOf(MemoryUse use) =>
        use == MemoryUse.Events ? account.ShareOf(use)
        : settings.Limits.MaxAnswerMemoryBytes > 0 ? settings.Limits.MaxAnswerMemoryBytes
        : account.Policy.UnsentAnswerBytes;

    /// <summary>The part of that memory for one connection.</summary>
    public long ShareOf(MemoryUse use) => LimitOf(use) / SharesOfLimit;

    /// <summary>The part of that memory that the seed itself takes.</summary>
    public long BallastOf(MemoryUse use) => use == MemoryUse.Events ? settings.EventsOfOthers(account) : 0;

    /// <summary>Whether only the calls of the API can keep a response waiting.</summary>
    /// <param name="reservedBytes">The memory of all their reservations.</param>
    public bool IsLeftToCalls(long reservedBytes) => account.FreeBytesForWork(isSmall: false) > AmpleBytes
        && account.BytesOf(MemoryUse.Answers) + account.BytesOf(MemoryUse.Events)
            == reservedBytes + BallastOf(MemoryUse.Events);
}
