using System.Collections.Concurrent;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.Time.Testing;
using RaftKv.Client;
using RaftKv.Extensions;

namespace RaftKv.SystemTests.Extensions;

/// <summary>A real host that uses a store: its settings, a Clerk, a cache, a health check and perhaps a job.</summary>
internal sealed class UserProgram : IDisposable
{
    public static readonly TimeSpan LockTime = TimeSpan.FromMinutes(2);

    private readonly ClassStore _store;
    private readonly string _prefix = $"{Guid.NewGuid()}/";
    private readonly LogLines _log = new();

    /// <param name="store">The store.</param>
    /// <param name="job">What a <see cref="RepeatingJob"/> does; null: there is none.</param>
    /// <param name="endpoint">The address for the Clerk, if it is not that of the store.</param>
    public UserProgram(ClassStore store, EntryPoint? job = null, string? endpoint = null)
    {
        _store = store;
        Options = RaftKvClient.Options(endpoint ?? store.Address) with
        {
            Time = Clock,
            AttemptTimeout = TimeSpan.FromSeconds(10),
        };
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(_log);
        builder.Configuration.AddRaftKv(store.Address, _prefix);
        builder.Services.AddRaftKv(Options).AddRaftKvCache().AddHealthChecks()
            .AddRaftKv(timeout: Options.OperationTimeout);
        if (job is not null)
            builder.Services.AddHostedService(_ => Job = new RepeatingJob(this, job));
        Host = builder.Build();
        Clerk = Host.Services.GetRequiredService<Clerk>();
        Cache = Host.Services.GetRequiredService<IDistributedCache>();
        var checks = Host.Services.GetRequiredService<IOptions<HealthCheckServiceOptions>>().Value;
        Health = checks.Registrations.Single().Factory(Host.Services);
    }

    public FakeTimeProvider Clock { get; } = new();

    public ClerkOptions Options { get; }

    public IHost Host { get; }

    public Clerk Clerk { get; }

    public IDistributedCache Cache { get; }

    public IHealthCheck Health { get; }

    public string JobLock { get; } = $"{Guid.NewGuid()}";

    /// <summary>The job, after the host's start.</summary>
    public RepeatingJob? Job { get; private set; }

    public IEnumerable<string> Logged(LogLevel lowest) =>
        _log.Lines.Where(line => line.Level >= lowest).Select(line => line.Text);

    /// <summary>Changes a setting, and waits until a listener has run an action.</summary>
    public async Task ChangeSettingAsync(Action listener)
    {
        var heard = new Task(listener);
        var changes = Host.Services.GetRequiredService<IConfiguration>().GetReloadToken();
        changes.RegisterChangeCallback(_ => heard.RunSynchronously(TaskScheduler.Default), null);
        await _store.Clerk.PutAsync($"{_prefix}Colour", "red");
        await AwaitAsync(heard);
    }

    /// <summary>Waits for a task, while the clock advances in steps: by default, about as fast as real time.</summary>
    public async Task AwaitAsync(Task task, TimeSpan? step = null)
    {
        var limited = task.WaitAsync(TimeSpan.FromMinutes(1));
        var pause = TimeSpan.FromMilliseconds(10);
        while (await Task.WhenAny(limited, Task.Delay(pause)) != limited)
            Clock.Advance(step ?? pause);
        await limited;
    }

    public void Dispose()
    {
        // After a failed test, this may hang.
        Task.Run(Host.Dispose).Wait(TimeSpan.FromSeconds(10));
        _log.Dispose();
    }

    /// <summary>Repeats a call in its first turn with the lock, and only waits in later ones.</summary>
    internal sealed class RepeatingJob(UserProgram program, EntryPoint call)
        : SingleInstanceService(program.Clerk, program.JobLock, LockTime)
    {
        public TaskCompletionSource Works { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource BeginsAgain { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        protected override async Task ExecuteAsync(ClerkLock held, CancellationToken stoppingToken)
        {
            if (Works.Task.IsCompleted)
            {
                BeginsAgain.TrySetResult();
                await Task.Delay(Timeout.Infinite, stoppingToken);
            }

            while (!stoppingToken.IsCancellationRequested)
            {
                await call(program, stoppingToken);
                Works.TrySetResult();
            }

            throw new IOException("Another library reports the cancellation in its own way.");
        }
    }

    private sealed class LogLines : ILoggerProvider, ILogger
    {
        public ConcurrentQueue<(LogLevel Level, string Text)> Lines { get; } = [];

        public ILogger CreateLogger(string categoryName) => this;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) =>
            Lines.Enqueue((logLevel, $"{formatter(state, exception)} {exception}"));

        public void Dispose() => Lines.Clear();
    }
}
