using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using RaftKv.Client;
using RaftKv.Diagnostics;
using Xunit;

namespace RaftKv.SystemTests.Extensions;

/// <summary>
/// Each of the <see cref="EntryPoints"/> in each situation that a real host has and the sweep has not. A call ends,
/// stays in its trace, and logs no false error.
/// </summary>
public sealed class AnyHostTests(ClassStore store) : IClassFixture<ClassStore>
{
    public static TheoryData<string> Rows => [.. EntryPoints.All.Keys];

    [Theory]
    [MemberData(nameof(Rows))]
    public async Task A_window_may_block_on_it(string row)
    {
        using var program = new UserProgram(store);

        await program.AwaitAsync(Window.RunAsync(window =>
        {
            program.Host.Start();
            window.Wait(EntryPoints.All[row](program, default), handlesMessages: row == EntryPoints.Update);
            window.Wait(program.Host.StopAsync());
            program.Host.Dispose();
        }));

        Assert.Empty(program.Logged(LogLevel.Warning));
    }

    [Theory]
    [MemberData(nameof(Rows))]
    public async Task It_stays_in_its_callers_trace(string row)
    {
        using var first = new Request();
        using var program = new UserProgram(store);
        await using var held = await program.Clerk.HoldLeaseAsync(UserProgram.LockTime);
        await program.AwaitAsync(EntryPoints.All[row](program, default));
        var spansOfFirst = first.Spans.Count;

        using var second = new Request();
        await program.AwaitAsync(EntryPoints.All[row](program, default));
        Assert.Equal(row.StartsWith(EntryPoints.Administration, StringComparison.Ordinal), second.Spans.IsEmpty);
        Assert.All(second.Spans, span => Assert.Same(second.Root, span.Parent));

        // The lease is renewed, and the settings are read again.
        program.Clock.Advance(UserProgram.LockTime / 2);
        await program.ChangeSettingAsync(listener: () => { });
        await program.Clerk.GetAsync("key");
        Assert.Equal(spansOfFirst, first.Spans.Count);
    }

    [Theory]
    [MemberData(nameof(Rows))]
    public async Task It_times_out_by_a_foreign_clock(string row)
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        using var program = new UserProgram(store, endpoint: $"{silent.LocalEndpoint}");

        var call = Task.Run(() => EntryPoints.All[row](program, default));

        await Assert.ThrowsAsync<ClerkUnavailableException>(() => program.AwaitAsync(call, TimeSpan.FromSeconds(7)));
        Assert.Empty(program.Logged(LogLevel.Error));
    }

    [Theory]
    [MemberData(nameof(Rows))]
    public Task Its_job_stops_without_a_warning(string row) => WhileJobWorksAsync(row, async program =>
    {
        await program.AwaitAsync(program.Host.StopAsync());
        Assert.Empty(program.Logged(LogLevel.Warning));
    });

    [Theory]
    [MemberData(nameof(Rows))]
    public Task Its_job_begins_again_after_a_lost_lock(string row) => WhileJobWorksAsync(row, async program =>
    {
        await LoseAsync(program);
        await program.AwaitAsync(Task.WhenAny(program.Job!.BeginsAgain.Task, program.Job.ExecuteTask!));
        Assert.True(program.Job.BeginsAgain.Task.IsCompleted);
        Assert.Contains(program.Logged(LogLevel.Warning), line => line.Contains("is lost", StringComparison.Ordinal));
        await program.AwaitAsync(program.Host.StopAsync());
    });

    [Theory]
    [MemberData(nameof(Rows))]
    public Task It_ends_when_a_listener_of_settings_disposes_the_host(string row) =>
        WhileJobWorksAsync(row, program => program.ChangeSettingAsync(program.Host.Dispose));

    [Theory]
    [MemberData(nameof(Rows))]
    public Task It_ends_when_a_lost_lease_disposes_the_host(string row) =>
        WhileJobWorksAsync(row, async program =>
        {
            var disposal = new Task(program.Host.Dispose);
            var lease = await program.Clerk.HoldLeaseAsync(UserProgram.LockTime);
            lease.Lost.Register(() => disposal.RunSynchronously(TaskScheduler.Default));
            await store.Clerk.RevokeLeaseAsync(lease.Id);
            await LoseAsync(program);
            await program.AwaitAsync(disposal);
        });

    [Fact]
    public async Task A_job_that_fails_by_itself_stops_the_host()
    {
        using var program = new UserProgram(store, job: (_, _) => throw new IOException("its own fault"));
        await program.Host.StartAsync();
        await Assert.ThrowsAsync<IOException>(() => program.AwaitAsync(program.Host.WaitForShutdownAsync()));
        Assert.Contains("its own fault", Assert.Single(program.Logged(LogLevel.Critical)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Calls_that_outlive_their_request_do_not_become_each_others_parents()
    {
        using var request = new Request();
        await Task.Run(request.Root.Stop);
        await store.Clerk.GetAsync("key");
        await store.Clerk.GetAsync("key");
        Assert.Equal([request.Root, request.Root], request.Spans.Select(span => span.Parent));
    }

    [Fact]
    public async Task A_window_starts_and_stops_a_class_whose_check_has_the_chosen_status_and_tags()
    {
        await using var server = new ClassStore();
        await Window.RunAsync(window =>
        {
            server.Host.Start();
            window.Wait(server.Host.StopAsync());
            server.Host.Dispose();
        }).WaitAsync(TimeSpan.FromMinutes(1));

        await using var unstarted = new ClassStore();
        var checks = unstarted.Host.Services.GetRequiredService<HealthCheckService>();
        var report = await checks.CheckHealthAsync(check => check.Tags.Contains("ready"));
        Assert.Equal(HealthStatus.Degraded, report.Status);
    }

    [Fact]
    public void The_meters_of_a_class_belong_to_its_host()
    {
        var meters = new ConcurrentQueue<Meter>();
        using var listener = new MeterListener { InstrumentPublished = (made, _) => meters.Enqueue(made.Meter) };
        listener.Start();

        var factory = store.Host.Services.GetRequiredService<IMeterFactory>();
        Assert.Equal(
            ["RaftKv", typeof(ClassStore.Tally).FullName!],
            meters.Where(meter => meter.Scope == factory).Select(meter => meter.Name).Distinct().Order());
    }

    /// <summary>Revokes the lock's lease, and lets its time pass.</summary>
    private async Task LoseAsync(UserProgram program)
    {
        var owner = Assert.Single((await store.Clerk.ScanAsync(program.JobLock)).Items);
        await store.Clerk.RevokeLeaseAsync(owner.Lease);
        program.Clock.Advance(UserProgram.LockTime);
    }

    private async Task WhileJobWorksAsync(string row, Func<UserProgram, Task> end)
    {
        using var program = new UserProgram(store, job: EntryPoints.All[row]);
        await program.Host.StartAsync();
        await program.AwaitAsync(program.Job!.Works.Task);

        await end(program);

        await program.AwaitAsync(program.Job.ExecuteTask!);
        Assert.Empty(program.Logged(LogLevel.Error));
    }

    /// <summary>A thread whose posted work waits until its present handler lets it run.</summary>
    private sealed class Window : SynchronizationContext
    {
        private readonly ConcurrentQueue<Action> _messages = [];

        public static Task RunAsync(Action<Window> handler) => Task.Factory.StartNew(
            () =>
            {
                var window = new Window();
                SetSynchronizationContext(window);
                handler(window);
            },
            CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        public override void Post(SendOrPostCallback d, object? state) => _messages.Enqueue(() => d(state));

        public void Wait(Task task, bool handlesMessages = false)
        {
            while (!task.Wait(10))
            {
                Assert.True(handlesMessages || _messages.IsEmpty, "The call waits for the window's thread.");
                while (handlesMessages && _messages.TryDequeue(out var message))
                    message();
            }
        }
    }

    /// <summary>A new trace, which becomes the current one, and the Clerk's spans in it.</summary>
    private sealed class Request : IDisposable
    {
        private readonly ActivityListener _listener;

        public Request()
        {
            Activity.Current = null;
            Root = new Activity("request").Start();
            _listener = new ActivityListener
            {
                ShouldListenTo = source => source.Name == Tracing.SourceName,
                Sample = (ref span) => span.Parent.TraceId == Root.TraceId && span.Kind == ActivityKind.Client
                    ? ActivitySamplingResult.AllDataAndRecorded
                    : ActivitySamplingResult.None,
                ActivityStarted = span =>
                {
                    if (span.TraceId == Root.TraceId)
                        Spans.Enqueue(span);
                },
            };
            ActivitySource.AddActivityListener(_listener);
        }

        public Activity Root { get; }

        public ConcurrentQueue<Activity> Spans { get; } = [];

        public void Dispose()
        {
            _listener.Dispose();
            Root.Dispose();
        }
    }
}
