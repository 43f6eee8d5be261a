// SPDX-License-Identifier: Apache-2.0
// Copyright The Goddard Authors

package store

// assemble creates and connects the components of the store, which doc.go lists under "Parts". The commit log, the key
// index and the checkpoint file must be open already. Each component depends only on those that were created before it,
// and none refers back to the Store.
func (s *Store) assemble() {
	s.queueTable = newQueueTable(s.log, s.deps.Topics, s.sets)
	s.units = &unitBuilder{delayOf: s.deps.DelayOf, filterBits: s.deps.FilterBits}
	s.refusal = new(refusal)
	s.assembleDispatch()
	s.assembleRetention()
	s.assembleWriters()
	s.assembleRepair()
	s.assembleReaders()
}

// assembleDispatch creates the dispatcher, which adds new log records to the consume queues, and the checkpointer,
// which saves these queues to disk.
func (s *Store) assembleDispatch() {
	s.dispatched = &dispatched{saveBytes: maxSaveBytes}
	s.checkpoints = &checkpointer{
		config:     s.config,
		replicated: s.deps.Replicated,
		logger:     s.deps.Logger,
		log:        s.log,
		checksums:  s.checksums,
		sets:       s.sets,
		queueSums:  s.queueSums,
		index:      s.index,
		progress:   s.dispatched,
		refuse:     s.refusal.setUnsavedQueues,
		wakeup:     newWakeup(),
		file:       s.checkpointFile,
		long:       make(map[*queue]struct{}),
	}
	s.checkpoints.threshold.Store(s.config().Flushing.CheckpointBytes)
	// The commit log already has a pointer to s.dispatcher, so fill in the existing struct and do not allocate a new
	// one. This is no data race, because the log does not use the dispatcher before Log.Start.
	*s.dispatcher = dispatcher{
		cfg:         s.cfg,
		logger:      s.deps.Logger,
		state:       s.deps.State,
		units:       s.units,
		dispatched:  s.dispatched,
		checkpoints: s.checkpoints,
		index:       s.index,
	}
}

// assembleRetention creates the parts that watch the disks, and compress or remove old messages.
func (s *Store) assembleRetention() {
	s.derived = &retentionQueues{
		cfg:         s.cfg,
		log:         s.log,
		tier:        s.deps.Tier,
		queues:      s.queueTable,
		sets:        s.sets,
		index:       s.index,
		checkpoints: s.checkpoints,
	}
	s.cleaner = s.newCleaner()
	s.compressor = s.newCompressor()
	s.disk = &Disk{
		cfg:     s.cfg,
		log:     s.log,
		handles: s.handles,
		cleaner: s.cleaner,
	}
}

// assembleWriters creates the parts that append records and delete queues.
func (s *Store) assembleWriters() {
	s.appender = &appender{
		cfg:     s.cfg,
		log:     s.log,
		queues:  s.queueTable,
		units:   s.units,
		state:   s.deps.State,
		placer:  s.deps.Placer,
		refusal: s.refusal,
		now:     s.cleaner.Now,
	}
	s.deleter = &Deleter{
		cfg:         s.cfg,
		log:         s.log,
		queues:      s.queueTable,
		sets:        s.sets,
		dispatched:  s.dispatched,
		checkpoints: s.checkpoints,
	}
	s.copier = &Copier{
		cfg:         s.cfg,
		logger:      s.deps.Logger,
		log:         s.log,
		state:       s.deps.State,
		topics:      s.deps.Topics,
		queues:      s.queueTable,
		units:       s.units,
		dispatched:  s.dispatched,
		checkpoints: s.checkpoints,
		deleter:     s.deleter,
		checksums:   s.checksums,
		summaries:   &s.summaries,
		compressor:  s.compressor,
	}
}

// assembleRepair creates the parts that repair damaged records and queue entries, and that report such damage in the
// server log.
func (s *Store) assembleRepair() {
	s.damage = &damageLog{logger: s.deps.Logger, owner: s.deps.State, path: s.log.Files().Path}
	s.repairer = &Repairer{
		logger:       s.deps.Logger,
		log:          s.log,
		checksums:    s.checksums,
		group:        s.deps.Group,
		losses:       s.losses,
		index:        s.index,
		repairs:      &s.repairs,
		clientRepair: make(chan struct{}, 1),
	}
	if s.index != nil {
		s.index.skipped = &s.skipped
		s.index.summaries = &s.summaries
	}
	s.checker = &LogChecker{
		cfg:         s.cfg,
		log:         s.log,
		checksums:   s.checksums,
		checkpoints: s.checkpoints,
		repairer:    s.repairer,
		missing: &missingFiles{
			logger:    s.deps.Logger,
			fs:        s.deps.FS,
			root:      s.config().Root,
			log:       s.log.Files(),
			canRepair: func() bool { return s.deps.Group.HasPeers() && s.deps.Group.CanRepair() },
			blank:     map[int64]bool{},
		},
	}
	s.unitRepairer = &unitRepairer{
		logger:   s.deps.Logger,
		log:      s.log,
		topics:   s.deps.Topics,
		queues:   s.queueTable,
		units:    s.units,
		repairer: s.repairer,
		damage:   s.damage,
		repairs:  &s.repairs,
		busy:     make(chan struct{}, 1),
	}
}

// assembleReaders creates the parts that read queues and records.
func (s *Store) assembleReaders() {
	s.entryReader = &entryReader{
		cfg:          s.cfg,
		log:          s.log,
		queues:       s.queueTable,
		units:        s.units,
		unitRepairer: s.unitRepairer,
	}
	s.recordReader = &recordReader{
		log:         s.log,
		queues:      s.queueTable,
		units:       s.units,
		entryReader: s.entryReader,
		repairer:    s.repairer,
		damage:      s.damage,
	}
	s.local = &Local{
		cfg:          s.cfg,
		log:          s.log,
		queues:       s.queueTable,
		units:        s.units,
		entryReader:  s.entryReader,
		recordReader: s.recordReader,
		repairer:     s.repairer,
		unitRepairer: s.unitRepairer,
		damage:       s.damage,
	}
	s.tieredReader = &tieredReader{
		cfg:          s.cfg,
		log:          s.log,
		queues:       s.queueTable,
		units:        s.units,
		local:        s.local,
		entryReader:  s.entryReader,
		recordReader: s.recordReader,
		tier:         s.deps.Tier,
	}
	keys := &keySearch{
		cfg:          s.cfg,
		log:          s.log,
		queues:       s.queueTable,
		index:        s.index,
		recordReader: s.recordReader,
		repairer:     s.repairer,
	}
	s.movedReader = &movedReader{
		entryReader:  s.entryReader,
		recordReader: s.recordReader,
		keySearch:    keys,
		logOnly:      s.local,
		moved:        s.deps.Moved,
	}
}
