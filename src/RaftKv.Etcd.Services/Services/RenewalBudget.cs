using RaftKv.Etcd.Calls;
using RaftKv.Scheduling;

namespace RaftKv.Etcd.Services;

/// <summary>
/// Bounds the renewals in progress at a member, until their answers are sent. When the budget is used up, a stream gets
/// only its equal part of a second one. So it waits for its own renewals, and never for another client.
/// </summary>
/// <param name="memory">The account of the node.</param>
/// <param name="mostRenewals">See <see cref="EtcdLimits.RenewalsAtATime"/>.</param>
internal sealed class RenewalBudget(MemoryAccount memory, int mostRenewals)
{
    /// <summary>The memory of a renewal: its request, its waiting methods and its response.</summary>
    private const int RenewalBytes = 1024;

    private readonly long _limit = Math.Min(mostRenewals, memory.Policy.RenewalBytes / RenewalBytes);
    private int _streams;
    private int _renewals;

    private bool HasRoom => _renewals < _limit && memory.UnreservedBytes > 0;

    /// <summary>Adds a stream, until the result is disposed.</summary>
    public Share Open()
    {
        _streams++;
        return new Share(this);
    }

    private void Add(int renewals)
    {
        _renewals += renewals;
        memory.Add(MemoryUse.Requests, (long)renewals * RenewalBytes);
    }

    /// <summary>The renewals of one stream.</summary>
    public sealed class Share(RenewalBudget budget) : IDisposable
    {
        private readonly Signal _removed = new();
        private int _renewals;

        private bool HasRoom => budget.HasRoom || _renewals <= budget._limit / budget._streams;

        public void Add()
        {
            _renewals++;
            budget.Add(1);
        }

        public void Remove(int renewals)
        {
            _renewals -= renewals;
            budget.Add(-renewals);
            _removed.Set();
        }

        /// <summary>Waits until the stream may read its next request, or the token ends.</summary>
        public async ValueTask WaitForRoomAsync(CancellationToken cancellationToken)
        {
            while (!HasRoom && !cancellationToken.IsCancellationRequested)
                await _removed.TryWaitAsync(cancellationToken);
        }

        public void Dispose()
        {
            Remove(_renewals);
            budget._streams--;
        }
    }
}
