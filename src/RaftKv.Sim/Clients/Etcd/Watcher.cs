using RaftKv.Etcd.Protocol;
using static RaftKv.Etcd.Protocol.WatchCreateRequest.Types;

namespace RaftKv.Sim.Clients.Etcd;

/// <summary>
/// A client with a few watches on one stream. It creates and cancels watches, asks for progress, and may read slowly.
/// When its stream ends, it resumes at another member. Some watchers stay until they have the last revision.
/// </summary>
internal sealed class Watcher(Operation operation)
{
    private const int MostWatches = 4;

    private readonly Notes _notes = operation.Notes;
    private readonly List<Watch> _watches = [];
    private readonly Queue<Watch> _unconfirmed = [];
    private readonly double _slowness = operation.Pick(0, 0, 0.3, 2);
    private readonly bool _staysToTheEnd = operation.OneIn(2);
    private bool _isOver;

    public async Task RunAsync()
    {
        var login = await operation.LogInAsync();
        while (!_isOver)
        {
            _unconfirmed.Clear();
            while (_watches.Count == 0 || (_watches.Count < 3 && operation.OneIn(3)))
                _watches.Add(new Watch(Draw()));
            var stream = operation.Open(Create(_watches[0]), login);
            _watches.Skip(1).ToList().ForEach(watch => stream.Send(Create(watch)));
            // A request right behind them finds the watches with all their changes still to read.
            if (_notes.Settings.SendsBursts && !_notes.HaveFaultsEnded)
                Act(stream);
            Steer(stream);
            while (await stream.ReadAsync() is WatchResponse response)
            {
                Take(response);
                if (_slowness > 0 && !_notes.HaveFaultsEnded)
                    await operation.PauseAsync(_slowness);
            }

            _isOver |= !stream.Exchange.IsUnknown || (_notes.HaveFaultsEnded && !_staysToTheEnd);
            await operation.PauseAsync(0.5);
        }
    }

    private WatchCreateRequest Draw()
    {
        var (key, end) = new KeyRequests(operation).Span();
        var request = new WatchCreateRequest
        {
            Key = key == KeyRequests.Zero && operation.OneIn(2) ? Google.Protobuf.ByteString.Empty : key,
            RangeEnd = end,
            StartRevision = operation.OneIn(2) ? operation.OneIn(40) ? -1 : operation.Revision() : 0,
            ProgressNotify = operation.OneIn(2),
            PrevKv = operation.OneIn(2),
            Fragment = operation.OneIn(2),
            WatchId = operation.OneIn(5) ? 1 + operation.Choose(3) : 0,
        };
        if (_notes.Settings.WatchesFuture && operation.OneIn(6))
            request.StartRevision = _notes.Revision + operation.Pick(10, 30, 100);
        if (operation.OneIn(5))
            request.Filters.Add(operation.Pick(FilterType.Noput, FilterType.Nodelete));
        return request;
    }

    private WatchRequest Create(Watch watch)
    {
        watch.Id = null;
        _unconfirmed.Enqueue(watch);
        return new WatchRequest { CreateRequest = new(watch.Request) { StartRevision = watch.Next } };
    }

    private void Take(WatchResponse response)
    {
        if (response.Created && _unconfirmed.TryDequeue(out var created))
        {
            created.Id = response.WatchId;
            created.Next = created.Next != 0 ? created.Next : response.Header.Revision + 1;
        }

        if (response.Canceled)
        {
            _watches.RemoveAll(watch => watch.Id == response.WatchId);
        }
        else if (response is { Created: false, Fragment: false })
        {
            var revision = response.Events is [.., var last] ? last.Kv.ModRevision : response.Header.Revision;
            var confirmed = _watches.Where(watch => watch.Id is not null);
            foreach (var watch in confirmed.Where(watch => response.WatchId == -1 || response.WatchId == watch.Id))
                watch.Next = revision + 1;
        }
    }

    /// <summary>Sends requests, and ends the stream, while <see cref="RunAsync"/> reads it.</summary>
    private async void Steer(ClientCall stream)
    {
        while (true)
        {
            await operation.PauseAsync(_notes.HaveFaultsEnded ? 0.3 : 0.8);
            if (stream.Exchange.HasEnded)
                return;
            if (_notes.HaveFaultsEnded)
                Finish(stream);
            else
                Act(stream);
        }
    }

    private void Act(ClientCall stream)
    {
        switch (operation.Choose(20))
        {
            case < 9:
                stream.Send(new WatchRequest { ProgressRequest = new() });
                break;
            case < 12 when _watches.Count < MostWatches:
                _watches.Add(new Watch(Draw()));
                stream.Send(Create(_watches[^1]));
                break;
            case 12 or 13:
                stream.Send(new WatchRequest { CancelRequest = new() { WatchId = operation.Choose(4) } });
                break;
            case 14:
                _isOver = !_staysToTheEnd;
                stream.Cancel();
                break;
            case 15 when operation.OneIn(4) && !_staysToTheEnd:
                stream.Send(null);
                break;
        }
    }

    /// <summary>A member of the cluster must bring every watch to the last revision.</summary>
    private void Finish(ClientCall stream)
    {
        var last = _notes.FinalRevision;
        _isOver = !_staysToTheEnd || (last > 0 && _watches.TrueForAll(watch => watch.Next > last));
        if (_isOver || _notes.Members.IsOutside(stream.Exchange.Member))
        {
            stream.Cancel();
        }
        else if (last > 0)
        {
            // A watch that starts in the future would keep the others from getting progress.
            foreach (var watch in _watches.Where(watch => watch.Id is not null && watch.Next > last + 1))
                stream.Send(new WatchRequest { CancelRequest = new() { WatchId = watch.Id!.Value } });
            stream.Send(new WatchRequest { ProgressRequest = new() });
        }
    }

    private sealed class Watch(WatchCreateRequest request)
    {
        public WatchCreateRequest Request => request;

        /// <summary>Its id in the present stream; null until the member has confirmed it.</summary>
        public long? Id { get; set; }

        /// <summary>The revision from which it resumes; 0: the member's present one.</summary>
        public long Next { get; set; } = request.StartRevision;
    }
}
